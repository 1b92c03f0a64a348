// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/transform/codec.hpp"

namespace sluice::format {

// Makes the csv, avro, protobuf and flatbuffers codecs. Relative schema paths start at `base_dir`.
[[nodiscard]] transform::CodecFactory make_codec_factory(const std::filesystem::path& base_dir);

}  // namespace sluice::format
