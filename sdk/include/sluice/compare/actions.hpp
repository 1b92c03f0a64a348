// SPDX-License-Identifier: Apache-2.0
// The actions that `sluice mirror` calls, for any database. docs/internals/mirror-verify.md describes their arguments.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <string>

#include <sluice/connector/action.hpp>
#include <sluice/context.hpp>

#include <sluice/compare/table.hpp>

namespace sluice::compare {

// The first four change nothing, but need the admin role, because they can reveal data that is not in the log.
inline constexpr Action kDescribe{"compare_describe", "Describes a table for `sluice mirror verify`", ActionKind::kDetached, true};
inline constexpr Action kScan{"compare_scan", "Computes the checksums of one chunk of a table", ActionKind::kDetached, true};
inline constexpr Action kFind{"compare_find", "Computes the checksums of the rows with given keys", ActionKind::kDetached, true};
inline constexpr Action kCatalog{"compare_catalog", "Lists the selected tables from the database's catalog", ActionKind::kDetached, true};
inline constexpr Action kSequences{"sequences", "Lists the positions of a table's sequences", ActionKind::kDetached, false};
inline constexpr Action kSetSequences{"set_sequences", "Advances a table's sequences", ActionKind::kDetached, true};
// A source implements the first four itself.
inline constexpr auto kSourceActions = std::to_array<Action>({
    {"snapshot", "Reads a table, or some of its rows, again.", ActionKind::kInstance, true},
    {"position", "Tells how far the log has the server's transactions.", ActionKind::kInstance, false},
    {"tables", "Lists the captured tables and their columns.", ActionKind::kInstance, false},
    kCatalog,
    kDescribe,
    kScan,
    kFind,
    kSequences,
});
inline constexpr std::array kSinkActions{kDescribe, kScan, kFind, kSetSequences};

// Takes the name of a table at the source. Throws RecordError if the connector has no such table.
using OpenTable = std::function<std::unique_ptr<Table>(const std::string& schema, const std::string& name)>;

[[nodiscard]] std::string act_on_source(const Context& context, const ActionRequest& request, const OpenTable& open);
// `shared`: the target may hold rows that do not come from the source table.
[[nodiscard]] std::string act_on_target(const Context& context, const ActionRequest& request, const OpenTable& open, bool shared);

}  // namespace sluice::compare
