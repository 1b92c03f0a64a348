// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// Whether the whole text is one reference.
[[nodiscard]] bool is_one_reference(std::string_view text);

// Replaces ${env:NAME}, ${file:/path} and ${properties:/path:key} in every text of the tree, once: what comes in is not searched again.
// `$${` stands for `${`. A final line break of a file is dropped. Missing variables and files, and other schemes, are findings.
// If `allowed` is set, a reference outside it is a finding and is not read.
void resolve_references(Tree& tree, const Environment& environment, std::vector<Finding>& findings, const AllowList* allowed = nullptr);

}  // namespace sluice::config
