// SPDX-License-Identifier: Apache-2.0
// Encodes records as the body of a request.
//
// The Content-Type of an unchanged payload follows the record's format. An event in a batch loses its line breaks. A batch holds
// consecutive records with the same URL, whose values are percent-encoded. If the URL has a placeholder, a record that gets 414 is
// dead-lettered at once.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/record.hpp>

#include "http_sink_config.hpp"

namespace sluice::http_sink {

// Replaces `body` with up to `count` records from index `first`, and returns how many it holds. Stops before a record that would exceed
// the configured limits or that the mode cannot represent. Throws RecordError if the first record cannot be represented.
[[nodiscard]] std::uint32_t encode_body(const HttpSinkConfig& config, const Batch& batch, std::uint32_t first, std::uint32_t count,
                                        std::string& body);
// The line of each of these records in a body of the format ndjson or text.
[[nodiscard]] std::vector<std::string> encode_lines(const HttpSinkConfig& config, const Batch& batch, std::uint32_t first,
                                                    std::uint32_t count);

[[nodiscard]] std::string_view content_type_of(Mode mode, Format first_record);

}  // namespace sluice::http_sink
