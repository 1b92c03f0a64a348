// SPDX-License-Identifier: Apache-2.0
// Text input of commands, from a file or from standard input ("-"). Accepts BOMs, UTF-16 and CRLF; rejects compressed input by name.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include <sluice/line_decoder.hpp>

#include "core/base/result.hpp"

namespace sluice::app {

// Calls `on_line` for each line. While a pipe stays open, calls `flush` within a fraction of a second after a line.
[[nodiscard]] Result<void> read_lines(const std::string& file, LineOptions options,
                                      const std::function<Result<void>(std::string_view)>& on_line,
                                      const std::function<Result<void>()>& flush);

// The whole input, up to the size of a request body.
[[nodiscard]] Result<std::string> read_document(const std::string& file);

}  // namespace sluice::app
