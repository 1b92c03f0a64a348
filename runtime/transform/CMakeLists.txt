# SPDX-License-Identifier: Apache-2.0
pkg_check_modules(re2 REQUIRED re2)
sluice_library(runtime_transform DEPS sluice::core_base sluice::core_entry
               PRIVATE_DEPS sluice::runtime_base sluice::sdk_pure OpenSSL::Crypto ${re2_LINK_LIBRARIES})

sluice_add_subdirectories()
