# SPDX-License-Identifier: Apache-2.0
sluice_library(core_bus DEPS sluice::core_base sluice::core_entry sluice::core_vsr
  PRIVATE_DEPS Boost::headers OpenSSL::SSL OpenSSL::Crypto Threads::Threads)
