// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/codec.hpp"

namespace sluice::format {

// One CSV row per record, with the columns given in the configuration.
[[nodiscard]] std::unique_ptr<transform::Codec> make_csv_codec(transform::Options& options, transform::Direction direction);

}  // namespace sluice::format
