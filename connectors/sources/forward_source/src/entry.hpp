// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::forward_source {

// A Forward entry, which is [time, record] or [[time, metadata], record], in JSON.
//
// A string or binary value that is not UTF-8, and an unknown extension, become Base64, and their key gets the suffix `_base64`. In an
// array, they become an object with the member `value_base64`. A time becomes RFC 3339 text. NaN and the infinities become text.
//
// Fluent Bit encloses the entries of an OpenTelemetry resource and scope in two marker entries. The first marker's record is added to the
// metadata of those entries, as `group_attributes`.
struct Entry {
  std::int64_t time_us = 0;  // 0 if it has none
  std::string record;
  std::string metadata;  // empty if it has none

  bool is_marker = false;  // it is no event
  std::string group;       // the attributes for the following entries, or empty

  // Replaces the members with the first entry of `input`, and removes that. Throws ValueError, after which `input` is unspecified.
  void take(std::string_view& input);
};

}  // namespace sluice::forward_source
