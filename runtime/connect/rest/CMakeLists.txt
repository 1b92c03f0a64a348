# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_connect_rest DEPS sluice::runtime_connect sluice::runtime_http Boost::json PRIVATE_DEPS sluice::runtime_store Boost::headers)
