"""Creates a cluster and adds hosts to it: `sundog init`, `sundog invite` and `sundog join`."""
