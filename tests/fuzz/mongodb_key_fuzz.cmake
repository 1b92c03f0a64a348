# SPDX-License-Identifier: Apache-2.0
if(TARGET sluice_mongodb)
  sluice_fuzzer(mongodb_key_fuzz DEPS sluice_mongodb)
endif()
