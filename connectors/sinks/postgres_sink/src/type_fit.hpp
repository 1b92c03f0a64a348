// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <libpq-fe.h>

namespace sluice::postgres {

struct ModifiedType {
  Oid type = 0;
  int modifier = -1;  // atttypmod
};

// Whether a column of the target type accepts some value of the source type but stores another. Values that it rejects do not count.
[[nodiscard]] bool rounds_silently(ModifiedType source, ModifiedType target);

}  // namespace sluice::postgres
