// SPDX-License-Identifier: Apache-2.0
// The options of the JDBC drivers that change records, their destination or the connection's security.
#pragma once

#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

// Whether ignoring the option would change one of these. MySQL's options include MariaDB's, whose driver ignores the case of a name.
[[nodiscard]] bool is_significant_driver_option(bool is_mysql, std::string_view name, std::string_view value);

// Refuses each unused key PREFIX + NAME whose option is significant. Connectors pass such keys on to their driver.
void refuse_driver_options(Keys& keys, std::string_view prefix, bool is_mysql, std::string_view reason);

}  // namespace sluice::connect
