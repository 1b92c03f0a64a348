// SPDX-License-Identifier: Apache-2.0
#include "syslog_source.hpp"

SLUICE_PLUGIN("syslog_source", SLUICE_SDK_VERSION, sluice::syslog_source::SyslogSource);
