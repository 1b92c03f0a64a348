// SPDX-License-Identifier: Apache-2.0
#include "s3_sink.hpp"

SLUICE_PLUGIN("s3_sink", SLUICE_SDK_VERSION, sluice::s3::S3Sink);
