// SPDX-License-Identifier: Apache-2.0
// Settings in a form that does not depend on comments, key order, units, or whether a value came from a reference.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

struct ResolvedSetting {
  std::string value{};
  bool is_secret = false;
  bool may_hold_secret = false;  // a URL, or a value with a reference in it
};
using ResolvedSettings = std::map<std::string, ResolvedSetting>;  // by path, such as "streams[0].topic"

// `tree` has been validated, and its references are resolved. A value that equals its default is left out, so that a release with
// further settings produces the same result.
[[nodiscard]] ResolvedSettings resolve_settings(const Tree& tree, const Schema& schema);

[[nodiscard]] std::string settings_text(const ResolvedSettings& settings);
// The result does not depend on the value of any secret.
[[nodiscard]] std::string settings_text_without(const ResolvedSettings& settings, std::vector<std::string> secrets);

}  // namespace sluice::config
