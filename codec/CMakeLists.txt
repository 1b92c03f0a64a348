# SPDX-License-Identifier: Apache-2.0
sluice_add_subdirectories()
