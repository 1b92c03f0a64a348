# SPDX-License-Identifier: Apache-2.0
sluice_library(codec_binary DEPS sluice::codec_value PRIVATE_DEPS sluice::sdk_pure OpenSSL::Crypto)
