# SPDX-License-Identifier: MIT
"""`promenade rig` runs this file. The code is in vms/, and rig.md is its manual."""
import sys

if __name__ == "__main__":
    try:
        from vms import command
    except ModuleNotFoundError as error:
        if error.name != "yaml":
            raise
        sys.exit("promenade: 'rig' needs PyYAML: apt install python3-yaml")
    sys.exit(command.main())
