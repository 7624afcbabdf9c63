# SPDX-License-Identifier: MIT
"""The rig's cluster, as its supervisor sees it from inside the rig's network."""
import base64
import http.client
import json
import os
import socket
import ssl
import struct
import tempfile
import time
from typing import Any

import yaml

from vms import cluster_file, network
from vms.state import Rig

API_PORT = 6443
SERVER_NAME = "kubernetes"  # every API server's certificate has it
DNS_SLICES = "/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices?labelSelector=kubernetes.io/service-name=kube-dns"


def read_admin(rig: Rig) -> tuple[dict[str, str], dict[str, str]]:
    admin = yaml.safe_load((rig.site / "admin.conf").read_bytes())
    return admin["clusters"][0]["cluster"], admin["users"][0]["user"]


def format_kubeconfig(rig: Rig, port: int) -> str:
    cluster, user = read_admin(rig)
    name = f"rig-{rig.name}"
    cluster = {**cluster, "server": f"https://127.0.0.1:{port}", "tls-server-name": SERVER_NAME}
    return str(yaml.safe_dump({"apiVersion": "v1", "kind": "Config", "current-context": name,
                               "clusters": [{"name": name, "cluster": cluster}], "users": [{"name": name, "user": user}],
                               "contexts": [{"name": name, "context": {"cluster": name, "user": name}}]}, sort_keys=False))


def get(rig: Rig, address: str, path: str) -> Any:
    cluster, user = read_admin(rig)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
    with tempfile.NamedTemporaryFile(dir="/run") as pem:
        pem.write(b"\n".join(base64.b64decode(user[key]) for key in ("client-certificate-data", "client-key-data")))
        pem.flush()
        context.load_cert_chain(pem.name)
    connection = http.client.HTTPConnection(address, API_PORT)
    connection.sock = context.wrap_socket(socket.create_connection((address, API_PORT), 30), server_hostname=SERVER_NAME)
    try:
        connection.request("GET", path)
        return json.load(connection.getresponse())
    finally:
        connection.close()


def resolves(server: str, name: str) -> bool:
    """True if the server has an address for the name (RFC 1035, section 4.1)."""
    identifier = os.urandom(2)
    labels = b"".join(bytes([len(label)]) + label for label in name.rstrip(".").encode().split(b"."))
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(5)
        client.sendto(identifier + struct.pack("!5H", 0x100, 1, 0, 0, 0) + labels + b"\0" + struct.pack("!2H", 1, 1), (server, 53))
        answer = client.recv(4096)
    return len(answer) > 12 and answer[:2] == identifier and answer[3] & 15 == 0 and answer[6:8] != b"\0\0"


def find_stale_node(rig: Rig, api: str, started: dict[str, float]) -> str:
    """After a power cut, a Node stays Ready until the cluster notices. Returns "" if each Node has been Ready since its VM started."""
    try:
        nodes = get(rig, api, "/api/v1/nodes").get("items", [])
    except (OSError, ValueError, http.client.HTTPException):
        return "the API server does not answer"
    heartbeats = {node["metadata"]["name"]: one.get("lastHeartbeatTime") or "" for node in nodes
                  for one in node["status"].get("conditions", ()) if (one["type"], one["status"]) == ("Ready", "True")}
    for name, since in started.items():
        if heartbeats.get(name, "") <= time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(since)):
            return f"the kubelet of {name} has not reported since it was switched on"
    return ""


def find_dns_fault(rig: Rig, api: str, addresses: dict[str, str]) -> str:
    """Asks a pod of CoreDNS, through its node. Returns "" if that answers, or if the cluster file has turned CoreDNS off."""
    document = cluster_file.convert(cluster_file.parse(rig.cluster_file.read_bytes(), str(rig.cluster_file)))
    if cluster_file.text_at(document, "addons.coreDNS").lower() in ("false", "no", "off"):
        return ""
    name = f"kubernetes.default.svc.{cluster_file.text_at(document, 'networking.dnsDomain') or 'cluster.local'}"
    fault = "no pod of CoreDNS is ready"
    try:
        slices = get(rig, api, DNS_SLICES).get("items", [])
    except (OSError, ValueError, http.client.HTTPException):
        return "the API server does not answer"
    for endpoint in (one for item in slices if item["addressType"] == "IPv4" for one in item.get("endpoints") or ()):
        if endpoint.get("conditions", {}).get("ready") and addresses.get(endpoint.get("nodeName")):
            pod, fault = endpoint["addresses"][0], "CoreDNS does not answer"
            network.ip(f"route replace {pod} via {addresses[endpoint['nodeName']]}")
            try:
                if resolves(pod, name):
                    return ""
            except OSError:
                continue
    return fault
