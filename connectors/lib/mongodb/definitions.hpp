// SPDX-License-Identifier: Apache-2.0
// How the options, indexes and views of a database travel from mongodb_source to mongodb_sink.
//
// `sluice copy` calls the source's action with the `cursor` of its previous response, until a response has none. It passes each response
// to the sink's action as `sluice_relayed`. Both responses have `left_out`, a list of texts. The source's also has `entries`, a list of
// BSON documents in base64. Each is an entry of listCollections, with these further members:
//
//   indexes   the entries of listIndexes; absent if the user may not list them
//   order     of a capped collection: `ids` in their natural order, and the flags `is_first` and `is_last`. The entry is repeated for
//             each page of ids.
#pragma once

#include <array>

#include <sluice/connector/action.hpp>

namespace sluice::mongodb {

inline constexpr Action kDefinitions{"definitions", "Carries options, indexes and views for `sluice copy`", ActionKind::kDetached, true};

// The options that a collection can get only at its creation, and that reject or delete no document. cdc::TableInfo::definition has
// them, as an object in Extended JSON.
inline constexpr std::array kCreationOptions{"collation", "clusteredIndex", "storageEngine", "indexOptionDefaults"};

}  // namespace sluice::mongodb
