# SPDX-License-Identifier: Apache-2.0
sluice_test(unit_sdk_mirror LABELS unit TIMEOUT 3600 DEPS sluice::sdk_mirror sluice::sdk_testing)
