// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace sluice {

// Receives the next part of a body. `total` is the body's length, or 0 if unknown. Returns false to end the download, and must not throw.
using HttpBodyReceiver = std::function<bool(std::string_view part, std::uint64_t total)>;

// Gets a body of any size, and blocks until its end or a minute of silence. It follows the environment's proxy variables, and redirects
// except from HTTPS to HTTP. An empty `ca_file` means the system's CAs. Returns the cause of a failure, without the URL, or else "".
[[nodiscard]] std::string http_download(const std::string& url, const std::string& ca_file, HttpBodyReceiver receive);

}  // namespace sluice
