# SPDX-License-Identifier: MIT
"""The real nginx, with all of its files in one directory."""
import os
import pathlib

from . import commands, wait

CONFIG = """daemon off;
master_process off;
pid {0}/nginx.pid;
error_log {0}/error.log info;
events {{ worker_connections 256; }}
http {{
client_body_temp_path {0}/temp; proxy_temp_path {0}/temp; fastcgi_temp_path {0}/temp;
uwsgi_temp_path {0}/temp; scgi_temp_path {0}/temp;
default_type application/octet-stream;
{1}
}}
"""


def run(folder):
    """Starts nginx with the directory's nginx.conf, which must name nginx.pid beside it. Returns the process once it
    listens."""
    folder = pathlib.Path(folder).absolute()
    pid, log = folder / "nginx.pid", folder / "nginx.log"
    pid.unlink(missing_ok=True)
    # Worker processes would run as nobody, who cannot read a checkout in /root.
    user = ["-g", "user root;"] if os.geteuid() == 0 else []
    process = commands.start("nginx", "-e", "stderr", "-c", folder / "nginx.conf", *user, log=log)
    wait.until(lambda: f"nginx listens:\n{commands.tail(log)}", pid.exists, process=process)
    return process


def start(folder, http):
    """Like run(), for the contents of an http block. Unless they name an access log, it is access.log."""
    folder = pathlib.Path(folder).absolute()
    folder.mkdir(parents=True, exist_ok=True)
    log = "" if "access_log" in http.partition("server {")[0] else f"access_log {folder}/access.log;\n"
    (folder / "nginx.conf").write_text(CONFIG.format(folder, log + http))
    return run(folder)
