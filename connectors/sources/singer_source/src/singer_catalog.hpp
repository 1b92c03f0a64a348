// SPDX-License-Identifier: Apache-2.0
// Reads a tap's catalog, and writes the selection back into it.
//
// If any selected stream is INCREMENTAL or LOG_BASED, the first matching rule decides what happens to the rows of a FULL_TABLE stream that
// a run did not send. They stay if the stream is not in the catalog, or has an incremental parent there. They are deleted if it is a
// database table, whose entry has schema-name, database-name or is-view. They stay if it has no forced-replication-method, and the tap
// saves its positions outside the usual `bookmarks` object. They are deleted if it is FULL_TABLE in sync_modes, or the catalog names the
// parent of any stream (parent-tap-stream-id). Otherwise they stay, and the status may warn with tap.deletes_not_copied. Where a listed
// stream's rows stay, ACTIVATE_VERSION is ignored too.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "connectors/lib/taps/streams.hpp"

namespace sluice::singer {

// Returns one stream for each entry, in order. A stream's mode is empty if the tap names none.
[[nodiscard]] std::vector<taps::Stream> catalog_streams(JsonValue catalog);
// Chooses the replication method of each stream that sync_modes does not name. `fallback` is the default in the tap's config, or empty.
// Throws FatalError if a selected stream cannot use its method.
void choose_methods(JsonValue catalog, std::string_view fallback, std::vector<taps::Stream>& streams);

// What a catalog says about a stream's dependence on others.
struct Lineage {
  std::string parent;
  bool is_table = false;   // of a database
  bool is_forced = false;  // the tap has only one method for it
};
using Lineages = std::map<std::string, Lineage>;
// `streams` is the result of catalog_streams.
[[nodiscard]] Lineages catalog_lineages(JsonValue catalog, const std::vector<taps::Stream>& streams);

// Selects the streams in `running`.
[[nodiscard]] std::string selected_catalog(JsonValue catalog, const std::vector<taps::Stream>& streams,
                                           const std::set<std::string>& running);

}  // namespace sluice::singer
