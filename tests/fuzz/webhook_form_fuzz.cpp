// SPDX-License-Identifier: Apache-2.0
// A form becomes a JSON object that has each of its values, and joined objects are split only at their braces.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include <boost/json/parse.hpp>

#include "connectors/sources/webhook_source/src/form.hpp"
#include "connectors/sources/webhook_source/src/joined_objects.hpp"

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const std::string_view part : sluice::webhook_source::split_joined_objects(input)) {
    if (!part.starts_with('{') || !part.ends_with('}')) std::abort();
  }
  const auto fields = sluice::webhook_source::decode_form(input);
  const auto json = sluice::webhook_source::form_to_json(input);
  if (!json) return 0;
  const boost::json::value object = boost::json::parse(*json);
  std::size_t values = 0;
  for (const auto& field : object.as_object()) values += field.value().is_array() ? field.value().get_array().size() : 1;
  if (values != fields.size()) std::abort();
  return 0;
}
