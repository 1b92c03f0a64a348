# SPDX-License-Identifier: Apache-2.0
sluice_library(runtime_http DEPS sluice::runtime_store sluice::runtime_pipeline sluice::runtime_metrics PRIVATE_DEPS Boost::headers Boost::json Boost::url)
