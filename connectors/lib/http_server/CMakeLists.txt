# SPDX-License-Identifier: Apache-2.0
sluice_connector_library(sluice_http_server Boost::headers OpenSSL::SSL OpenSSL::Crypto)
