// SPDX-License-Identifier: Apache-2.0
// A chain of Kafka Connect's converters and transforms.
#pragma once

#include <vector>

#include "runtime/transform/chain.hpp"

namespace sluice::smt {

// Like Chain::create(), to which it passes a configuration that names none of Connect's classes. `streams` are those of the connector.
// A record that is routed to another stream has the output topic STREAM/TOPIC. In a sink, a routed record has kSinkRouteMark
// and the new name instead, and routes() is false.
[[nodiscard]] transform::Configured<std::unique_ptr<transform::Chain>> create_chain(std::string_view config_json,
                                                                                    const transform::ChainOptions& options,
                                                                                    const std::vector<std::string>& streams,
                                                                                    bool is_sink = false);

}  // namespace sluice::smt
