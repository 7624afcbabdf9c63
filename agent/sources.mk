# SPDX-License-Identifier: MIT
# The agent's sources by folder, lower layers first (tests/lint/layers.py): listed and not globbed,
# the second map of the code.
SRC_base := \
	architecture confine err fs fs_copy log proc random str str_show sys sys_default wait
SRC_formats := \
	boot_menu compression cpio daemon_json fstab gpt holes host_replace json json_text line_undo \
	timeline toml toml_scan url version
SRC_crypto := \
	base64 certificate certificate_issuer certificate_read der hmac hpke jws key key_sign password pem \
	pem_bundle secret sha256_x86 verify
SRC_role := \
	cluster_document cluster_review role role_address role_check role_decode role_keys role_mistake \
	role_network role_scalar role_slip role_spelling role_tree role_value role_value_k8s yaml yaml_write
SRC_role/cloud := \
	groups variables
SRC_role/config := \
	check files flags
SRC_role/rack := \
	append bmc_address csv damage inventory merge
SRC_role/tree := \
	kube_yaml nodes syntax text
SRC_model := \
	cmdline cmdline_network cmdline_os facts facts_text install install_contents lvm \
	nic_ids plan plan_root raid storage template
SRC_model/disk := \
	disk_rule disk_search slot_state slots
SRC_record := \
	format history record
SRC_host := \
	borrow credential env firmware machine_key mount nic_name os_run policy policy_json policy_read \
	storage_names sysfs systemd tpm
SRC_host/kexec := \
	arm64 device_tree
SRC_host/module := \
	module module_alias module_insert module_uevent module_unpack
SRC_host/probe := \
	block block_by_path block_id block_volume packages probe probe_controllers probe_instance probe_layout \
	probe_network probe_nic probe_target probe_unclaimed probe_unit
SRC_host/volume := \
	btrfs dm lvm md mirror multipath slot_store volume volume_release
SRC_units := \
	table units
SRC_net := \
	address clock config dhcp dhcp_client dhcp_options net net_choose net_links net_made net_state net_wait \
	net_words netlink nlmsg packet resolve sntp
SRC_net/ipv6 := \
	dhcp6 net_ipv6 slaac
SRC_net/wire := \
	address_owner lacp wire wire_listen
SRC_fetch := \
	clock_gap fetch fetch_error fetch_exchange fetch_head fetch_stream role_source
SRC_fetch/artifact := \
	artifact artifact_place artifact_plugins artifact_remove artifact_space artifact_stamp
SRC_fetch/unpack := \
	unpack unpack_child unpack_confine unpack_frames unpack_member unpack_pipe unpack_ring unpack_rules
SRC_report := \
	events inventory journal os_status phone_home syslog wait_news
SRC_check := \
	check codes inventory kernel machine report report_json source source_capture
SRC_check/log := \
	kmsg kmsg_bus kmsg_patterns kmsg_trace pstore pstore_judge
SRC_check/nic := \
	aer devlink devlink_text ethtool ethtool_text firmware nic_answers nic_counters nic_driver nic_errors \
	nic_link nic_load nic_net nic_pci
SRC_kube/api := \
	api api_identify api_kind api_status call client delivery discovery enroll sealed shared_config token
SRC_kube/assets := \
	blueprint host_path kubelet_config kubelet_config_merge manifests objects params params_role preflight \
	settings settings_apply settings_files settings_flagz
SRC_kube/config := \
	advice cost effects overlay overlay_update registry vault
SRC_kube/etcd := \
	data_dir etcd etcd_files etcd_json etcd_lock etcd_member
SRC_kube/images := \
	image_archive image_name image_program
SRC_kube/pki := \
	authorities identity kubeadm_certs kubeconfig kubeconfig_read pki pki_examine pki_expiry pki_external \
	pki_stored pki_wanted ssh_key
SRC_steps := \
	artifact_step artifacts behind blobs checks cni expiry_report files hostname leftovers \
	made modules panic report_step run services state step sysctl time units
SRC_steps/containers := \
	engine engine_containerd engine_containerd_files engine_docker engine_docker_driver engine_docker_keep \
	engine_overlay engine_package engine_registries images runtime
SRC_steps/edit := \
	edit exec_flags original own_units store trial unit_file
SRC_steps/install := \
	artifact_probe boot_entry data_claims data_mount data_step grow install_disk install_keep install_peek \
	install_slots install_step install_stream install_wipe mirror_prepare mirror_step own_identity \
	own_labels slot_carry slot_entry slot_ids slot_losses slot_once slot_step slot_write
SRC_steps/kernel := \
	module_blocks sysctl_files
SRC_steps/network := \
	network network_ifupdown network_map network_map_adopt network_map_aside network_map_write network_os \
	network_os_address network_os_ifupdown network_os_link network_os_netplan network_watch node_ip uplink
SRC_steps/root := \
	kexec kexec_drivers kexec_installed kexec_note kexec_unpack next_boot pivot proof root root_devices root_entry \
	root_fsck root_gpt root_mounts root_prepared root_rival root_spec root_target root_units root_visible \
	root_visit selinux
SRC_steps/swap := \
	swap swap_commands swap_fstab swap_sources
SRC_member/bootstrap := \
	bootstrap bootstrap_conditions bootstrap_objects bootstrap_program bootstrap_record bootstrap_servers
SRC_member/cloud := \
	clone instance_role own_steps
SRC_member/config := \
	agreement pod_settings secrets
SRC_member/control := \
	control_plane control_plane_adopt control_plane_files control_plane_join control_plane_join_etcd \
	control_plane_join_keys control_plane_join_settings control_plane_renew join_record promote survivors \
	temporary temporary_child
SRC_member/data := \
	aside at_rest claim local_etcd member_pod
SRC_member/etcd := \
	backup backup_cipher encryption members networks recover recover_check scratch space tend wal
SRC_member/identity := \
	leave move reclaim
SRC_member/kubelet := \
	kubelet kubelet_unit prerequisites
SRC_member/live := \
	addresses health live live_upgrade restarts rollout runtime_calls
SRC_member/running := \
	leases processes restart rotation self_host
SRC_member/steps := \
	agent cluster cluster_control_plane install_ready leave_step member_address member_guard pod_files \
	settings site_guard steps virtual_address
SRC_member/upgrade := \
	drain drain_retry drain_room drain_selectors drain_stop member_version merge next next_os reboot rules settle survey turn update_source \
	upgrade upgrade_check upgrade_objects upgrade_steps
SRC_member/worker := \
	join node_csr node_object registration
SRC_pid1 := \
	console guard init rescue spcr switch_root
SRC_boot := \
	boot boot_client boot_clock boot_clock_vote boot_fallback boot_hold boot_install boot_machine \
	boot_network boot_options boot_progress boot_role boot_slots boot_watch
SRC_site := \
	cluster_api cluster_file inputs loop other_cluster rack_key rig screen site site_arch site_first \
	site_host site_link
SRC_site/addons := \
	apply build built_in follow forecast generated helm hooks images item pod_network
SRC_site/adopt := \
	adopt candidates erase terminal
SRC_site/ask := \
	ask ask_explain pxe
SRC_site/bmc := \
	console control identity ipmi login passwords power proof redfish session tend
SRC_site/change := \
	change flag_table flags judge kubeadm lineage node_changes revisions rollouts snapshot version
SRC_site/cloud := \
	enrollment
SRC_site/publish := \
	arch_learner node_os_review page publisher site_boot site_complete site_document site_mirrors site_netboot site_roles \
	site_trust site_versions site_write user_data
SRC_site/rack := \
	checkpoint clocks instances nodes rack rack_index rack_store rack_view readmit verdict
SRC_site/render := \
	cluster_record expiry render render_credential render_files render_review render_role render_settings \
	render_write
SRC_site/seal := \
	seal seal_follow
SRC_site/serve := \
	certificates commands machine_list servers watch
SRC_command/live := \
	command_addresses update_live
SRC_command/os := \
	command_list_containers command_report_os settle_os
SRC_site/store := \
	jobs site_artifacts site_fetch site_lacking site_registries site_retry site_runtime
SRC_command := \
	command_certificates command_check command_convert command_etcd command_first_boot command_leases \
	command_network command_new command_node command_parts command_promote command_render \
	command_role command_seal command_self_host command_serve command_settle command_status command_update \
	first_boot_notice main node service
FOLDERS := \
	base formats crypto role role/cloud role/config role/rack role/tree model model/disk record host host/kexec host/module host/probe host/volume units \
	net net/ipv6 net/wire fetch fetch/artifact fetch/unpack report check check/log check/nic kube/api \
	kube/assets kube/config kube/etcd kube/images kube/pki steps steps/containers steps/edit steps/install steps/kernel \
	steps/network steps/root steps/swap member/bootstrap member/cloud member/config member/control member/data member/etcd \
	member/identity member/kubelet member/live member/running member/steps member/upgrade member/worker pid1 boot site \
	site/addons site/adopt site/ask site/bmc site/change site/cloud site/publish site/rack site/render site/seal site/serve \
	site/store command/live command/os command
# What only the operator's machine runs. The netboot image has command/operator_absent.c in its place.
OPERATOR := site/% command/command_convert.o command/command_new.o command/command_render.o command/command_seal.o command/command_serve.o
