// SPDX-License-Identifier: Apache-2.0
// Names for SourceRecord::topic.
#pragma once

#include <string>
#include <string_view>

namespace sluice {

// True for 1 to 128 ASCII letters, digits, '.', '_' and '-', starting with a letter or digit.
[[nodiscard]] bool is_topic_name(std::string_view name);

// Converts an external name, such as a table's, to a topic name. A valid name is unchanged. Any other name has its invalid bytes replaced,
// is shortened, and gets a hash of the original as a suffix, so that "a b" and "a/b" stay apart. The mapping is stable across releases.
[[nodiscard]] std::string to_topic_name(std::string_view external);

}  // namespace sluice
