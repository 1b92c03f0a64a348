// SPDX-License-Identifier: Apache-2.0
#include "s3_source.hpp"

SLUICE_PLUGIN("s3_source", SLUICE_SDK_VERSION, sluice::s3::S3Source);
