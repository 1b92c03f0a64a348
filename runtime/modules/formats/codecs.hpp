// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/transform/codec.hpp"

namespace sluice::format {

// Makes the codecs that are not built into the chain. Relative schema paths start at `base_dir`.
[[nodiscard]] transform::CodecFactory make_codec_factory(const std::filesystem::path& base_dir);

}  // namespace sluice::format
