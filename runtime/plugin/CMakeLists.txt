# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_plugin DEPS sluice::core_base sluice::core_entry sluice::runtime_base sluice::sdk_abi sluice::sdk_pure
  PRIVATE_DEPS Boost::headers Boost::json OpenSSL::Crypto ${CMAKE_DL_LIBS})
target_compile_definitions(sluice_runtime_plugin PRIVATE BOOST_DLL_USE_STD_FS SLUICE_VERSION_TEXT="${PROJECT_VERSION}")

sluice_add_subdirectories()
