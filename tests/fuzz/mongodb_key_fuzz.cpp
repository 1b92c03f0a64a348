// SPDX-License-Identifier: Apache-2.0
// The key of any `_id` is UTF-8 and leads back to an id. Any other text is either refused or is the key of its id.
#include <cstdint>
#include <cstdlib>
#include <string>

#include <sluice/utf8.hpp>

#include "connectors/lib/mongodb/document_table.hpp"

namespace {

// The bytes are those of a document.
void check_first_value(std::string_view bytes) {
  bson_t document;
  bson_iter_t id;
  if (!bson_init_static(&document, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size())) return;
  if (!bson_validate(&document, BSON_VALIDATE_NONE, nullptr) || !bson_iter_init(&id, &document) || !bson_iter_next(&id)) return;
  const std::string key = sluice::mongodb::key_of_id(*bson_iter_value(&id));
  if (key.empty() || !sluice::is_utf8(key) || !sluice::mongodb::id_of_key(key)) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto id = sluice::mongodb::id_of_key(input)) check_first_value(*id);
  const auto length = static_cast<std::uint32_t>(size + sizeof(std::uint32_t) + 1);
  check_first_value(std::string(reinterpret_cast<const char*>(&length), sizeof length).append(input) + '\0');
  return 0;
}
