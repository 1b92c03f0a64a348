// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace sluice::format {

// The text of a `confluent/*` or `google/type/*` file. Registries have these built in, so schemas do not list them as references.
[[nodiscard]] std::optional<std::string> builtin_proto_text(std::string_view name);

}  // namespace sluice::format
