# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(runtime/connect sluice::runtime_connect)
