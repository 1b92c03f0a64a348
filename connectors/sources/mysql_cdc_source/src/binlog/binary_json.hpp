// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

namespace sluice::mysql_cdc {

// Converts MySQL's binary JSON to the text that a SELECT gives. Throws Undecodable.
void append_binary_json(std::string_view bytes, std::string& out);

}  // namespace sluice::mysql_cdc
