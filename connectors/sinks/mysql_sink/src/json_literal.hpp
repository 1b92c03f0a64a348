// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace sluice::mysql_sink {

// MySQL's JSON parser can change the last digit of a long number. Returns the arguments of JSON_REPLACE that set those numbers from SQL
// literals, each after a comma. `quote` writes a string literal. The result is empty for invalid JSON, which the server rejects.
[[nodiscard]] std::string exact_number_arguments(std::string_view json, const std::function<std::string(std::string_view)>& quote);

}  // namespace sluice::mysql_sink
