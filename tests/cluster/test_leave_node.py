# SPDX-License-Identifier: MIT
"""A worker that leaves deletes only the Node that it has read. The API server is a fake, which replaces the Node after that read."""
import base64
import json
import pathlib
import unittest

import fleet
from testrig import os_tree, web, x509


class Api(web.Handler):
    def answer(self, status, **fields):
        self.reply(status, json.dumps({"apiVersion": "v1", **fields}).encode())

    def do_GET(self):
        uid, self.server.uid = self.server.uid, self.server.next_uid
        if uid:
            return self.answer(200, kind="Node", metadata={"name": "w1", "uid": uid})
        return self.answer(404, kind="Status", reason="NotFound")

    def do_DELETE(self):
        wanted = json.loads(self.read_body() or "{}").get("preconditions", {}).get("uid")
        if wanted not in (None, self.server.uid):
            return self.answer(409, kind="Status", reason="Conflict")
        self.server.uid = None
        return self.answer(200, kind="Status")


class Replaced(unittest.TestCase):
    def leave(self, uid, next_uid):
        """The UID of the Node that is left."""
        machines = fleet.Fleet("cp1", "w1")
        self.addCleanup(machines.close)
        w1, ca = machines.machines["w1"], x509.Certificate(machines.folder / "out/pki/ca")
        server = web.Server(Api, fleet.HUB, pem=ca.issue(machines.folder / "api", f"IP:{fleet.HUB}").pem)
        self.addCleanup(server.close)
        server.uid, server.next_uid = uid, next_uid
        node = ca.issue(machines.folder / "node", "", subject="/O=system:nodes/CN=system:node:w1")
        authority, certificate, key = (base64.b64encode(pathlib.Path(path).read_bytes()).decode() for path in (ca.crt, node.crt, node.key))
        os_tree.write(w1.root, {"etc/kubernetes/pki/ca.crt": ca.text(), "etc/kubernetes/kubelet.conf": json.dumps({
            "current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "clusters": [{"name": "a", "cluster": {"server": server.base, "certificate-authority-data": authority}}],
            "users": [{"name": "a", "user": {"client-certificate-data": certificate, "client-key-data": key}}]})})
        w1.role["cluster"] = {"action": "none", "leave": {"caCertHash": machines.pin}}
        self.assertNotIn("step=leave state=warn", w1.apply())
        self.assertTrue(server.connections)
        self.assertFalse(w1.exists("etc/kubernetes/kubelet.conf"))
        return server.uid

    def test_its_own_node_is_deleted(self):
        self.assertIsNone(self.leave("own", "own"))

    def test_a_replaced_node_stays(self):
        self.assertEqual(self.leave("own", "other"), "other")

    def test_a_new_node_stays(self):
        self.assertEqual(self.leave(None, "other"), "other")
