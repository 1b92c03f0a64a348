# SPDX-License-Identifier: Apache-2.0
sluice_library(codec_value DEPS sluice::core_base PRIVATE_DEPS sluice::sdk_pure Boost::json)
