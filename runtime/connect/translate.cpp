// SPDX-License-Identifier: Apache-2.0
#include "runtime/connect/translate.hpp"
