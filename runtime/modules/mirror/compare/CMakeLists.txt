# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_mirror DEPS sluice::core_base)
