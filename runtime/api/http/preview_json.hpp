// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <span>
#include <string>

#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/transform/chain.hpp"

namespace sluice::http {

// One record's path through the transforms, as a JSON object.
[[nodiscard]] std::string preview_json(const RecordView& input, std::span<const transform::StepTrace> trace,
                                       const pipeline::RecordOutputs& result);

}  // namespace sluice::http
