# SPDX-License-Identifier: MIT
"""Prints role_keys.c as a future release would have it: with the key `future` in three kinds of maps."""
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, "agent/role")
import generate  # noqa: E402
import keys  # noqa: E402
from values import Key, number  # noqa: E402

schema = generate.schema_number(generate.Document(keys.ROLE)) + 1
role = generate.Document([*keys.ROLE, *(Key(f"{path}.future", number(1, 9), None, "A new key.", since=schema)
                                        for path in ("node", "node.files[]", "network.ethernets[]"))])
print(generate.c_source(role, generate.Document(keys.CLUSTER, role)))
