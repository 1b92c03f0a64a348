// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/errc.hpp"

#include <array>

namespace sluice::metadata {

const ErrorInfo& error_info(Errc code) {
  static constexpr std::array<ErrorInfo, 12> kTable{{
      {"metadata.topic_exists", ErrorKind::kConflict,
       "A topic of this name exists already. Use it, choose another name, or delete it first."},
      {"metadata.topic_not_found", ErrorKind::kNotFound, "No topic of this name exists. `sluice topic list` shows all of them."},
      {"metadata.invalid_name", ErrorKind::kInvalidInput,
       "The name of a stream, topic or connector has a character or length that is not allowed; the message names the rule."},
      {"metadata.invalid_option", ErrorKind::kInvalidInput,
       "A topic option is out of its range or cannot be changed; the message names the option."},
      {"metadata.limit", ErrorKind::kConflict, "The limit on topics, partitions or connectors is reached. Delete unused ones."},
      {"metadata.malformed", ErrorKind::kCorrupt,
       "The stored catalog is corrupt. Restore a backup, or run `sluice cluster replace` on a cluster node."},
      {"metadata.too_new", ErrorKind::kGiveUp,
       "The catalog was written by a newer release. Run that release or a later one; nothing was changed."},
      {"metadata.connector_not_found", ErrorKind::kNotFound, "The catalog has no definition of a connector with this key."},
      {"metadata.revision_changed", ErrorKind::kConflict,
       "The connector's definition was changed or removed concurrently. Read it again and repeat the change."},
      {"metadata.definition_too_large", ErrorKind::kInvalidInput,
       "The connector's definition exceeds the catalog's size limit. Split it into several connectors."},
      {"metadata.member_not_found", ErrorKind::kNotFound,
       "The member is not in this consumer group, or its generation is stale. No action is needed."},
      {"metadata.feature_level", ErrorKind::kConflict,
       "The operation needs a higher feature level. Upgrade every node, then run `sluice cluster upgrade --yes`."},
  }};
  return kTable.at(static_cast<std::size_t>(code));
}

}  // namespace sluice::metadata
