# SPDX-License-Identifier: Apache-2.0
# The test imports a package that install.sh installed for this interpreter.
sluice_python_test(Api.schemathesis openapi_test.py PYTHON /usr/bin/python3 WRAPPER unshare --map-root-user --net)
