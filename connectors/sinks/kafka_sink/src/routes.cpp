// SPDX-License-Identifier: Apache-2.0
#include "routes.hpp"

#include <sluice/utf8.hpp>

#include "connectors/lib/kafka/client_settings.hpp"

namespace sluice::kafka {
namespace {

constexpr std::size_t kQuotedNameBytesMax = 300;

void validate_rendered_topic(const NameTemplate& topic, const std::string& name) {
  if (!is_kafka_topic_name(name)) {
    const std::string shown = name.size() <= kQuotedNameBytesMax && is_utf8(name) ? "\"" + name + "\"" : "the record's name";
    throw RecordError("record.invalid_name", shown + " is not a valid Kafka topic name",
                      {.hint = "a name has up to 249 letters, digits, '.', '_' and '-'"});
  }
  if (name.starts_with('_') && topic.uses_content() && !topic.example().starts_with('_')) {
    throw RecordError("record.invalid_name", "a record cannot choose the topic " + name + ": a leading '_' marks internal topics",
                      {.hint = "start `topic` with a fixed prefix"});
  }
}

}  // namespace

Routes::Routes(NameTemplate& topic, const Batch& batch) : topics_(batch.size()) {
  std::string name;
  const std::string* last = nullptr;
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    try {
      topic.render(batch, batch[i], name);
      if (last == nullptr || *last != name) {
        validate_rendered_topic(topic, name);
        last = &*names_.insert(name).first;
      }
      topics_[i] = last;
    } catch (const RecordError& error) {
      errors_.emplace(i, error.outcome());
    }
  }
}

}  // namespace sluice::kafka
