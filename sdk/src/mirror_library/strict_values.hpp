// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/json_document.hpp>
#include <sluice/values/storage.hpp>

namespace sluice::mirror {

// Whether a column without originals takes the field, which values::Decoder has decoded with this result. The column's type may be a
// guess, so the field must also be written as a value of that type: "01234" is not a number, and a date is not a timestamp.
[[nodiscard]] bool fits_strictly(JsonValue field, const values::Storage& storage, values::Fit fit);
// The same for the text of a string, number or boolean in a scalar column.
[[nodiscard]] bool fits_strictly(std::string_view text, JsonKind written, const values::Storage& storage, values::Fit fit);

// A Storage::adjust that turns a string into the 32 digits of a UUID. It accepts the forms that Python's uuid.UUID does.
values::Fit to_uuid_digits(values::Value& value);

}  // namespace sluice::mirror
