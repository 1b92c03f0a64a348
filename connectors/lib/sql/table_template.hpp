// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>

#include <sluice/name_template.hpp>

#include "connectors/lib/sql/sink_settings.hpp"

namespace sluice::sql {

// Names each record's table if the setting `table` has placeholders. One thread at a time.
class TableTemplate {
 public:
  explicit TableTemplate(const SinkSettings& settings);

  [[nodiscard]] bool is_used() const { return settings_.table_is_template; }
  [[nodiscard]] bool uses_content() const { return names_.uses_content(); }
  // Returns the record's topic if the template is not used. Throws RecordError for a name that the database would change, or that belongs
  // to the server or the sink. Valid until the next call.
  [[nodiscard]] std::string_view table_or_topic(const Batch& batch, const Record& record);

 private:
  const SinkSettings& settings_;
  NameTemplate names_;
  std::string name_;
};

}  // namespace sluice::sql
