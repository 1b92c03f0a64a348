# SPDX-License-Identifier: Apache-2.0
sluice_unit_tests(runtime/placement sluice::runtime_placement Boost::json)
